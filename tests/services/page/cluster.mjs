// The page test's interface to the nodes that nodes.py runs.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

/** The timeout after which a test counts as hanging, and fails. */
export const PATIENCE_MS = 300_000;

export const pause = ms => new Promise(resolve => setTimeout(resolve, ms));

/** Calls `look` until it returns a truthy value, and returns that value. */
export async function until(what, look) {
  for (const end = Date.now() + PATIENCE_MS; Date.now() < end; await pause(50)) {
    const found = await look();
    if (found) return found;
  }
  throw new Error(`timed out waiting for ${what}`);
}

const child = spawn("python3", ["tests/services/page/nodes.py"],
  { stdio: ["pipe", "pipe", "inherit"] });
const ended = once(child, "exit");
const lines = createInterface(child.stdout)[Symbol.asyncIterator]();

async function ask(order) {
  if (order) child.stdin.write(`${order}\n`);
  const { value, done } = await lines.next();
  if (done) throw new Error("nodes.py has ended");
  return value;
}

export const cluster = {
  nodes: (await ask()).split(" ").map((url, i) => ({ id: i + 1, url, isRunning: true })),
  running: () => cluster.nodes.filter(node => node.isRunning),
  start: node => { node.isRunning = true; return ask(`start ${node.id}`); },
  kill: node => { node.isRunning = false; return ask(`kill ${node.id}`); },
  printLogs: () => ask("logs"),
  end: () => { child.stdin.end(); return ended; },
  status: node => fetch(`${node.url}/_/status`).then(answer => answer.json()).catch(() => null),
  /** The running leader that every running node follows. */
  leader: () => until("a leader", async () => {
    const seen = await Promise.all(cluster.running().map(cluster.status));
    return cluster.running().find(node => seen.every(status => status?.leader === node.id));
  }),
};
