"""Compose projects with the shapes of ten public ones: their kinds of mounts, networks and policies. Each runs the server of
harness/programs/container_notes.sh. Clients reach the service `app`, which passes each record on to its peers.
"""

PORTS = ["7000:7000"]
PG = "/var/lib/postgresql/data"
# The directory that each image declares as a VOLUME.
IMAGES = {"plain": None, "postgres": PG, "redis": "/data", "php": "/var/www/html"}


def service(image, places, *volumes, peers="", **more):
    made = {"image": f"localhost/{image}", "environment": {"PLACES": places, "PEERS": peers}, **more}
    return made | {"volumes": list(volumes)} if volumes else made


def project(services, volumes="", files=None, **more):
    for name, each in services.items():
        each["environment"]["NAME"] = name
    named = {"volumes": {each: {} for each in volumes.split()}} if volumes else {}
    return {"services": services, **named, **more}, files or {}


# Each is a compose file, and the other files of its directory.
SHAPES = {
    "Uptime Kuma": project({"app": service("plain", "/app/data", "./data:/app/data", ports=PORTS, restart="unless-stopped")}),
    "Gitea": project({
        "app": service("redis", "/data", "repositories:/data", "/etc/hosts:/etc/timezone:ro", peers="db:7000", ports=PORTS, restart="unless-stopped"),
        "db": service("postgres", PG, f"tables:{PG}", restart="unless-stopped", expose=["7000"])}, "repositories tables"),
    "Immich": project({
        "app": service("plain", "/data", "${UPLOADS}:/data", peers="db:7000 cache:7000", ports=PORTS, restart="always", env_file=[".env"],
                       container_name="photos_server", depends_on=["db", "cache"]),
        "cache": service("redis", "/data", restart="always"),
        "db": service("postgres", PG, f"${{TABLES}}:{PG}", restart="always", container_name="photos_db")},
        files={".env": "UPLOADS=/mnt/photos\nTABLES=../tables\n"}),
    "WordPress": project({
        "app": service("php", "/var/www/html", peers="db:7000", ports=PORTS, restart="always"),
        "db": service("plain", "/var/lib/mysql", "tables:/var/lib/mysql", restart="always")}, "tables"),
    "Nextcloud": project({
        "app": service("php", "/var/www/html", "site:/var/www/html:z", peers="db:7000 cache:7000", ports=PORTS, restart="always",
                       env_file=["db.env"], depends_on=["db", "cache"]),
        "cron": service("php", "", "site:/var/www/html:z", restart="always"),
        "cache": service("redis", "/data", restart="always"),
        "db": service("postgres", PG, f"tables:{PG}:Z", restart="always", env_file=["db.env"])}, "site tables", {"db.env": "USER=a\n"}),
    "Paperless-ngx": project({
        "app": service("plain", "/usr/src/app/media /usr/src/app/export", "media:/usr/src/app/media", "./export:/usr/src/app/export",
                       peers="db:7000", ports=PORTS, restart="unless-stopped", depends_on=["db"],
                       healthcheck={"test": ["CMD", "cat", "/etc/notes.conf"], "interval": "30s"}),
        "db": service("postgres", PG, f"tables:{PG}", restart="unless-stopped")}, "media tables"),
    "Mastodon": project({
        "app": service("plain", "/public", "./public/system:/public", peers="jobs:7000", ports=PORTS, restart="always", networks=["outer"]),
        "jobs": service("plain", "", "./public/system:/public", peers="db:7000", restart="always", networks=["outer"], depends_on=["db"]),
        "db": service("postgres", PG, f"./tables:{PG}", restart="always", networks=["outer"], ports=["127.0.0.1:7001:7000"])},
        networks={"outer": {}}),
    "Prometheus with Grafana": project({
        "app": service("plain", "", "./grafana:/etc/grafana", peers="metrics:7000", ports=PORTS, restart="unless-stopped", container_name="grafana"),
        "metrics": service("plain", "/series", "series:/series", "./metrics.yml:/etc/metrics.yml:ro", ports=["7001:7000"], restart="unless-stopped")},
        "series", {"metrics.yml": "interval: 15\n", "grafana/sources.yml": "sources: []\n"}),
    "NetBox": project({
        "app": service("plain", "", "static:/static:ro", peers="worker:7000", ports=PORTS, depends_on=["worker"]),
        "worker": service("plain", "/static /media", "static:/static", "media:/media", "./configuration:/etc/netbox:ro", peers="db:7000"),
        "db": service("postgres", PG, f"tables:{PG}")}, "static media tables", {"configuration/settings.py": "DEBUG = False\n"}),
    "SearXNG": project({
        "app": service("plain", "/data", "certificates:/data:rw", "./Caddyfile:/etc/Caddyfile:ro", peers="127.0.0.1:7001", network_mode="host"),
        "search": service("plain", "/etc/search", "./search:/etc/search:rw", ports=["127.0.0.1:7001:7000"], restart="always", tmpfs=["/queue"])},
        "certificates", {"Caddyfile": ":80\n"}),
}
