/** For tests: a file store on some disk with everything it needs, and messages from few words. */

import type { SimPlatform } from '../../platform/sim/sim.ts';
import { simPlatform } from '../../platform/sim/sim.ts';
import {
  BlockCache,
  type FileStoreParts,
  type FileStreamStore,
  openFileStore,
} from '../file/file-store.ts';
import { StoredMsg } from '../stored-msg.ts';
import type {
  DamageReport,
  NewMsg,
  RemovalReason,
  StoreConfig,
  StoreListener,
} from '../stream-store.ts';
import { FakeCommitter } from './fake-committer.ts';
import { plainConfig } from './plain-config.ts';

export class RecordingListener implements StoreListener {
  stored: [number, string, number][] = [];
  removed: [number, string, number, RemovalReason][] = [];
  markers: string[] = [];
  damage: DamageReport[] = [];
  failures: Error[] = [];
  commits = 0;

  onStored(sequence: number, subject: string, size: number): void {
    this.stored.push([sequence, subject, size]);
  }
  onRemoved(sequence: number, subject: string, size: number, reason: RemovalReason): void {
    this.removed.push([sequence, subject, size, reason]);
  }
  onMarkerDue(subject: string): void {
    this.markers.push(subject);
  }
  onCommitted(): void {
    this.commits++;
  }
  onFailed(error: Error): void {
    this.failures.push(error);
  }
  onDamage(report: DamageReport): void {
    this.damage.push(report);
  }
}

export interface Bench {
  readonly platform: SimPlatform;
  readonly committer: FakeCommitter;
  readonly parts: FileStoreParts;
  readonly listener: RecordingListener;
}

export function bench(seed: number, extra: Partial<FileStoreParts> = {}): Bench {
  const platform = simPlatform(seed, { buffer: Buffer.alloc(1024) } as never);
  return benchOn(platform, extra);
}

export function benchOn(platform: SimPlatform, extra: Partial<FileStoreParts> = {}): Bench {
  const { clock, timers, scheduler, random, disk } = platform;
  const committer = new FakeCommitter(disk, '/js', scheduler);
  const parts: FileStoreParts = {
    disk,
    committer,
    clock,
    timers,
    scheduler,
    random,
    cache: new BlockCache(),
    name: 'S',
    directory: '/js/$G/streams/S',
    path: '$G/streams/S',
    quarantine: '/js/quarantine',
    encryption: undefined,
    ...extra,
  };
  return { platform, committer, parts, listener: new RecordingListener() };
}

export function openBench(one: Bench, config: Partial<StoreConfig> = {}): Promise<FileStreamStore> {
  return openFileStore(one.parts, { ...plainConfig, ...config }, one.listener);
}

/** Runs the simulation until a promise is settled. */
export function runUntil<T>(platform: SimPlatform, promise: Promise<T>): Promise<T> {
  return platform.time.runUntil(promise);
}

export function msg(
  subject: string,
  payload: string | Buffer = '',
  extra: Partial<NewMsg> = {},
): NewMsg {
  return {
    subject,
    header: undefined,
    payload: Buffer.from(payload as string, 'latin1'),
    timeHi: 400_000_000,
    timeLo: 1,
    expiresSeconds: 0,
    scheduleHi: 0,
    scheduleLo: 0,
    sequence: 0,
    ...extra,
  };
}

export const into = new StoredMsg();
