// One row on one server: it owns the processes and the store, and measures the row's steps.
import { writeFileSync } from 'node:fs';
import { freshStore, lastingPort, startServer } from '../servers.mjs';
import { Bystander } from './bystander.mjs';
import { Client } from './client.mjs';
import { cpuMsOf, evictFiles, peakMibOf, resetPeak, rest } from './usage.mjs';

export class Trial {
  /** { name, cpuMs, clockMs, peakMib, waitMs } for each step that was right. */
  steps = [];
  stalls = [];
  /** Where the row is, for reports of errors and stalls. */
  place = 'the preparation';
  #bystander = new Bystander();
  #running = new Map();
  #clients = [];
  /** The other servers of a cluster, whose processor time counts too. */
  #peers = [];
  #arm;
  #settings;
  #store;
  #config;

  /** @param settings { scale, quick, storeParent, patienceMs } */
  constructor(arm, settings) {
    this.#arm = arm;
    this.#settings = settings;
    this.#store = freshStore(settings.storeParent);
  }

  get isQuick() {
    return this.#settings.quick;
  }

  /** A count at the scale of the run: a multiple of `unit`, and at least one of them. */
  scaled(count, unit = 1) {
    return Math.max(1, Math.round((count * this.#settings.scale) / unit)) * unit;
  }

  /** Starts the server that is measured, with JetStream, and connects `client` to it. The texts are more configuration. */
  async start(more = '', jetstream = '') {
    this.#config = this.#withStore(more, jetstream);
    this.server = await this.startOther(this.#config);
    this.client = await this.connect(this.server);
  }

  /** Starts three servers with JetStream, and connects `client` to the first. Their processor times are added up. */
  async startCluster() {
    const ports = [await lastingPort(), await lastingPort(), await lastingPort()];
    const routes = JSON.stringify(ports.map((port) => `nats://127.0.0.1:${port}`));
    const configOf = (port, n) => `server_name: s${n}
      jetstream { store_dir: ${JSON.stringify(`${this.#store.path}/s${n}`)} }
      cluster { name: C, listen: "127.0.0.1:${port}", routes: ${routes} }\n`;
    [this.server, ...this.#peers] = await Promise.all(
      ports.map((port, n) => this.startOther(configOf(port, n))),
    );
    this.client = await this.connect(this.server);
  }

  /** Starts a server that is not measured. Its stalls count all the same. */
  async startOther(config) {
    const server = await startServer(this.#arm, { config, startMs: this.#settings.patienceMs });
    this.#running.set(server, { stallsSeen: 0 });
    return server;
  }

  async connect({ port }, login) {
    const client = await Client.connect(port, this.#settings.patienceMs, login);
    this.#clients.push(client);
    return client;
  }

  /** Replaces what `start` was given, and tells the server to read it. */
  reload(more) {
    this.#config = this.#withStore(more);
    writeFileSync(this.server.configFile, this.#config);
    process.kill(this.server.pid, 'SIGHUP');
  }

  /** Measures `work`, which throws if its result is wrong. */
  async step(name, work) {
    await this.#rest();
    this.#enter(name);
    await this.#bystander.watch(this.server.port);
    resetPeak(this.server.pid);
    await this.#measure(name, this.#cpuMs(), performance.now(), work);
  }

  /** Kills the server, and measures a new one from its spawning until `verify` is done. */
  startAfterKill(verify) {
    return this.#restart('start after a kill', true, verify);
  }

  startAfterStop(verify) {
    return this.#restart('start after a clean stop', false, verify);
  }

  /** Restarts the server without measuring that. Afterwards neither it nor the system has the store in memory. */
  async coolDown() {
    await this.client.nats.close();
    await this.#end(this.server, false);
    this.server = await this.startOther(this.#config);
    this.client = await this.connect(this.server);
    evictFiles(this.#store.path);
  }

  async close() {
    await this.#bystander.close();
    for (const server of [...this.#running.keys()].reverse()) await this.#end(server, true);
    for (const { nats } of this.#clients) await nats.close();
    this.#store.remove();
  }

  async #restart(name, isKilled, verify) {
    await this.client.nats.close();
    await this.#end(this.server, isKilled);
    this.#enter(name);
    const beginMs = performance.now();
    this.server = await this.startOther(this.#config);
    await this.#bystander.watch(this.server.port);
    await this.#measure(name, 0, beginMs, async () => {
      this.client = await this.connect(this.server);
      await verify();
    });
  }

  async #measure(name, cpuBeforeMs, beginMs, work) {
    await work();
    const clockMs = performance.now() - beginMs;
    await this.#rest();
    const waitMs = await this.#bystander.finish();
    const { pid } = this.server;
    const cpuMs = this.#cpuMs() - cpuBeforeMs;
    this.steps.push({ name, cpuMs, clockMs, peakMib: peakMibOf(pid), waitMs });
    this.#enter(`what follows "${name}"`);
  }

  #cpuMs() {
    return [this.server, ...this.#peers].reduce((sum, { pid }) => sum + cpuMsOf(pid), 0);
  }

  async #end(server, isKilled) {
    try {
      if (isKilled) process.kill(server.pid, 'SIGKILL');
    } catch {
      // It has ended by itself, which the row has noticed.
    }
    await server.stop(this.#settings.patienceMs);
    this.#collectStalls();
    this.#running.delete(server);
  }

  #enter(place) {
    this.#collectStalls();
    this.place = place;
  }

  #collectStalls() {
    for (const [server, notes] of this.#running) {
      const lines = server.stalls();
      for (const line of lines.slice(notes.stallsSeen)) this.stalls.push(`${this.place}: ${line}`);
      notes.stallsSeen = lines.length;
    }
  }

  async #rest() {
    if (!this.isQuick) await rest(this.server.pid);
  }

  #withStore(more, jetstream = '') {
    return `jetstream { store_dir: ${JSON.stringify(this.#store.path)}\n${jetstream} }\n${more}\n`;
  }
}
