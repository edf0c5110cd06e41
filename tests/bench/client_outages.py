"""What the real client of each recipe sees, on the whole machines of harness/machine/service_story.py."""

from pathlib import Path

from harness.machine.service_story import RECIPES, TOKEN_S, MachineSite, room_and_package, story


def outages_of(recipe: str, bench) -> None:
    room, package = room_and_package(Path(bench.stage).parent, Path.home() / ".cache/lockstep/machine-images")
    with room:
        site = MachineSite(room, package, recipe, is_pacemakers=False)
        for step in story(is_pacemakers=False):
            step(site)
    for (client, event), seconds in site.outages.items():
        bench.row(f"guests, outage of the {client} client: {event}", seconds, "s", "corosync's token", TOKEN_S, None)


GROUPS = {f"clients-{each}": lambda bench, recipe=each: outages_of(recipe, bench) for each in RECIPES}
