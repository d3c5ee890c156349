/** Processes of the official Go and JavaScript clients, and the journal that they write together (main.go). */
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';
import { temporaryFolder } from '../../conformance/spawned-server.ts';

const folder = join(projectRoot, 'test/interop/promises');
const binary = join(projectRoot, '.cache', 'interop-promises');
const commands = { go: [binary], js: [process.execPath, join(folder, 'client.mjs')] } as const;

export type Language = keyof typeof commands;

export function buildGoClient(): void {
  execFileSync('go', ['build', '-o', binary, '.'], { cwd: folder });
}

export class Clients {
  readonly running = new Map<string, ChildProcess>();
  private readonly journal: string;
  private started = 0;

  constructor(t: TestContext) {
    t.after(() => this.killAll());
    this.journal = join(temporaryFolder(t), 'journal');
    writeFileSync(this.journal, '');
  }

  /** Its name begins with its language. */
  start(language: Language, role: 'work' | 'use', urls: readonly string[]): void {
    const name = `${language}${++this.started}`;
    const [program, ...args] = commands[language];
    const child = spawn(program, [...args, role, this.journal, name, ...urls], {
      stdio: ['pipe', 'ignore', 'inherit'],
    });
    this.running.set(name, child);
  }

  async kill(name: string): Promise<void> {
    const child = this.running.get(name)!;
    this.running.delete(name);
    assert.equal(child.exitCode, null, `${name} has ended by itself`);
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  async killAll(): Promise<void> {
    await Promise.all([...this.running.keys()].map((name) => this.kill(name)));
  }

  /** The words of each line. */
  get lines(): string[][] {
    return readFileSync(this.journal, 'latin1')
      .split('\n')
      .slice(0, -1)
      .map((line) => line.split(' '));
  }

  /** By porcupine: `Ok`, `Illegal`, or `Unknown` when that takes too long. */
  linearizability(operations: readonly object[]): string {
    const file = `${this.journal}.json`;
    writeFileSync(file, JSON.stringify(operations));
    return execFileSync(binary, ['check', file], { encoding: 'utf8' }).trim();
  }
}
