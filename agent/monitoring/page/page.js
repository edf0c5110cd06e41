// Asks for the state each second, and changes what has changed. All that comes is set as text.

/** @typedef {{permille: number, speedKib: number, text: string}} Sync */
/** @typedef {{minor: number, connection: string, disk: string, peerDisk: string, writtenKib: number,
 *             peer?: string, waitsFor?: string, sync?: Sync}} Volume */
/** @typedef {{name: string, role: string, urgency: number, label: string, sentence: string, volumes: Volume[]}} Resource */
/** @typedef {{name: string, votes: number, online: boolean, standby: boolean, faults: string[]}} Voter */
/** @typedef {{node: string, primary: boolean, inSync: boolean, connected: boolean, services: string,
 *             running: boolean, upToDate: boolean, trouble: string, resyncPercent?: number}} Replica */
/** @typedef {{name: string, urgency: number, label: string, group: string, sentence: string, replicas: Replica[],
 *             distantCopies?: string[]}} Row */
/** @typedef {{majority: boolean, nodes: Voter[], history: string[], resources: Row[]}} Cluster */

const LABELS = ["needs somebody", "not protected", "in sync", "safe"];
const GRAPH_SECONDS = 120;
const FILTER_FROM = 10; // resources
const SENTENCES = 5; // the picture explains this many problems; the cards explain the others
const byName = new Intl.Collator(undefined, {numeric: true}).compare;

/** @type {{at: number, written: number, synced: number}[]} */
let samples = [];
let before = {at: 0, writtenKib: new Map()};

/** @type {(id: string, text: string) => void} */
function say(id, text) {
  const place = document.getElementById(id);
  if (place.textContent !== text) place.textContent = text;
}

/** @type {(tag: string, ...content: (Node|string)[]) => HTMLElement} */
function element(tag, ...content) {
  const made = document.createElement(tag);
  made.append(...content);
  return made;
}

/** @type {(volume: Volume) => HTMLElement} */
function volumeLine({minor, peer, connection, disk, peerDisk, waitsFor, sync}) {
  const words = [`drbd${minor}`, peer, connection, `${disk}/${peerDisk}`, waitsFor, sync?.text];
  const line = element("p", ...words.filter(Boolean).map(each => element("span", each)));
  line.className = "volume";
  if (sync) line.append(Object.assign(element("progress"), {max: 1000, value: sync.permille}));
  return line;
}

/** @type {(resources: Resource[], said: Set<string>) => void} */
function showResources(resources, said) {
  const list = document.getElementById("resources");
  resources.forEach((each, at) => {
    const sentence = said.has(each.sentence) ? "" : each.sentence;
    said.add(each.sentence);
    const shown = JSON.stringify({...each, sentence}, (key, value) => key === "writtenKib" ? undefined : value);
    const old = list.children[at];
    if (old?.dataset.shown === shown) return;
    const card = element("article", element("header", element("h2", each.name), each.role),
                         element("p", sentence), ...each.volumes.map(volumeLine));
    Object.assign(card.dataset, {shown, urgency: each.urgency});
    if (old) old.replaceWith(card); else list.append(card);
  });
  while (list.children.length > resources.length) list.lastChild.remove();
}

/** @type {(heads: string[], rows: string[][]) => HTMLElement} */
function table(heads, rows) {
  const row = (tag, cells) => element("tr", ...cells.map(each => element(tag, each)));
  return element("table", row("th", heads), ...rows.map(each => row("td", each)));
}

/** @type {(node: Voter, replica: Replica|undefined, urgency: number) => HTMLElement} */
function replicaCell(node, replica, urgency) {
  if (!replica) return element("td", node.online ? "" : "?");
  const {running, primary, services, connected, upToDate, resyncPercent} = replica;
  const isSyncing = resyncPercent !== undefined;
  const state = !running ? "" : isSyncing ? `sync ${resyncPercent} %` : !connected ? "not connected"
    : !upToDate ? "not UpToDate" : "";
  const words = [state, primary && services !== "none" && services].filter(Boolean);
  const cell = element("td", !running ? "down" : primary ? "Primary" : "Secondary", element("small", words.join(", ")));
  if (isSyncing) cell.append(Object.assign(element("progress"), {max: 100, value: resyncPercent}));
  // Under Pacemaker only the urgency shows that the service is down.
  const isServing = services === "none" || services === "running";
  cell.className = primary ? (urgency > 1 || services === "failed" ? "failed" : isServing ? "primary" : "behind")
    : state || !running ? "behind" : "";
  cell.title = replica.trouble;
  return cell;
}

/** @type {(nodes: Voter[], row: Row, isExplained: boolean) => HTMLElement[]} */
function pictureRows(nodes, {name, urgency, label, group, sentence, replicas, distantCopies}, isExplained) {
  const head = element("th", name, element("small", group && group !== name ? `${label}, with ${group}` : label));
  const rows = [element("tr", Object.assign(head, {scope: "row", title: sentence}),
                        ...nodes.map(node => replicaCell(node, replicas.find(each => each.node === node.name), urgency)))];
  // The sentence ends with the distant copies.
  for (const text of isExplained ? [sentence] : distantCopies ?? []) {
    const why = Object.assign(element("th", text), {colSpan: nodes.length + 1});
    rows.push(Object.assign(element("tr", why), {className: "why"}));
  }
  rows.forEach(each => each.dataset.urgency = urgency);
  return rows;
}

/** @type {(cluster: Cluster|undefined, isWanted: (name: string) => boolean, said: Set<string>) => void} */
function showPicture(cluster, isWanted, said) {
  const place = document.getElementById("picture");
  const rows = (cluster?.resources ?? []).filter(each => isWanted(each.name)).sort((one, other) =>
    other.urgency - one.urgency || byName(one.group || one.name, other.group || other.name)
    || (other.name === other.group) - (one.name === one.group) || byName(one.name, other.name));
  const explained = rows.map((each, at) => each.urgency > 0 && at < SENTENCES && !said.has(each.sentence)
    && Boolean(said.add(each.sentence)));
  const shown = JSON.stringify([cluster?.nodes, rows]);
  if (place.dataset.shown === shown) return;
  place.dataset.shown = shown;
  place.replaceChildren();
  if (!cluster) return;
  const heads = cluster.nodes.map(({name, online, standby}) => {
    const primaries = cluster.resources.filter(each => each.replicas.some(its => its.node === name && its.primary));
    const state = !online ? "offline" : standby ? "standby" : "";
    return Object.assign(element("th", name, element("small", state || `${primaries.length} Primary`)),
                         {scope: "col", className: state});
  });
  const made = element("table", element("thead", element("tr", element("td"), ...heads)),
    element("tbody", ...rows.flatMap((each, at) => pictureRows(cluster.nodes, each, explained[at]))));
  made.style.minWidth = `${4.5 * (heads.length + 1)}rem`;
  place.append(made);
}

/** @type {(cluster?: Cluster) => void} */
function showCluster(cluster) {
  const place = document.getElementById("cluster");
  const shown = JSON.stringify([cluster?.majority, cluster?.nodes, cluster?.history]);
  if (place.dataset.shown === shown) return;
  place.dataset.shown = shown;
  place.replaceChildren();
  if (!cluster) return;
  place.append(element("h2", cluster.majority ? "Cluster" : "Cluster: no majority"),
    table(["node", "votes", "state", "faults"], cluster.nodes.map(each => [
      each.name, `${each.votes}`, !each.online ? "offline" : each.standby ? "standby" : "online", each.faults.join("; ")])));
  if (cluster.history.length) {
    place.append(element("h2", "Last failovers"), ...cluster.history.slice(-10).reverse().map(each => element("p", each)));
  }
}

/** @type {(volumes: Volume[]) => void} */
function showGraph(volumes) {
  const at = performance.now() / 1000;
  const sum = (of, among = volumes) => among.reduce((all, each) => all + of(each), 0) / 1024;
  const devices = [...new Map(volumes.map(each => [each.minor, each])).values()]; // once, not for each peer
  // A counter begins anew with its engine.
  const grown = each => Math.max(0, each.writtenKib - (before.writtenKib.get(each.minor) ?? Infinity));
  const now = {at, written: sum(grown, devices) / (at - before.at), synced: sum(each => each.sync?.speedKib ?? 0)};
  before = {at, writtenKib: new Map(volumes.map(each => [each.minor, each.writtenKib]))};
  samples = [...samples.filter(each => at - each.at <= GRAPH_SECONDS), now];
  const top = Math.ceil(Math.max(1, ...samples.flatMap(each => [each.written, each.synced])));
  for (const line of ["written", "synced"]) {
    const points = samples.map(each => `${GRAPH_SECONDS - (at - each.at)},${100 - 100 * each[line] / top}`);
    document.getElementById(line).setAttribute("points", points.join(" "));
    say(`${line}-now`, `${line} ${now[line].toFixed(1)} MiB/s`);
  }
  say("scale", `2 min, up to ${top} MiB/s`);
}

/** @type {(state: {node: string, time: string, changes: string[], resources: Resource[], cluster?: Cluster}) => void} */
function show({node, time, changes, resources, cluster}) {
  const filter = document.getElementById("filter");
  const isWanted = name => name.includes(filter.value.trim());
  filter.hidden = resources.length < FILTER_FROM && !filter.value;
  filter.oninput = () => {
    const said = new Set();
    showPicture(cluster, isWanted, said);
    showResources(resources.filter(each => isWanted(each.name)), said);
  };
  resources.sort((one, other) => other.urgency - one.urgency);
  filter.oninput();
  showCluster(cluster);
  const counts = LABELS.map(word => [word, resources.filter(each => each.label === word).length])
    .filter(([, count]) => count).map(each => each.join(": ")).join(", ") || "no resource is up";
  document.title = `${node}: ${counts}`;
  say("node", node);
  say("counts", counts);
  say("time", time);
  say("lost", "");
  document.getElementById("log").hidden = !changes.length;
  say("changes", changes.reverse().join("\n"));
  showGraph(resources.flatMap(each => each.volumes));
}

async function look() {
  try {
    show(await (await fetch("state.json", {signal: AbortSignal.timeout(5000)})).json());
  } catch {
    // Nobody may take an old "safe" for the present.
    document.title = "no answer";
    say("counts", "");
    say("lost", "The node does not answer. This is what it said last.");
  }
  setTimeout(look, 1000);
}

look();
