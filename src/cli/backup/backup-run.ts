/** Finds and saves the streams of one backup. One that fails does not keep the others from being saved. */
import { rm } from 'node:fs/promises';
import { errorText } from '../../base/error-text.ts';
import { countOf, listOf, objectOf } from '../../base/foreign-json.ts';
import { isOutOfSpace } from '../../store/commit/write-all.ts';
import { type Login, placeText } from '../client/login.ts';
import { say, withProgress } from '../terminal.ts';
import { labelOf } from './lost-streams.ts';
import {
  checksums,
  type Manifest,
  type OffloadedStream,
  type SavedStream,
  streamFolder,
} from './manifest.ts';
import { bucketIdOf, leftOutText, saveOffloaded } from './offloaded-streams.ts';
import { type SnapshotPace, saveArchive } from './save-archive.ts';
import { saveGroup } from './save-group.ts';
import { type Planned, planSaves, type SaveGroup } from './save-plan.ts';
import { originsFirst } from './stream-order.ts';

interface Found extends Planned {
  readonly login: Login;
  readonly place: Omit<SavedStream, 'files'>;
}

/** What has become of a stream, and the lines that say so. */
interface Outcome {
  readonly whole?: SavedStream;
  readonly offloaded?: OffloadedStream;
  readonly lines: readonly string[];
}

export interface RunOptions {
  readonly folder: string;
  readonly logins: readonly Login[];
  readonly includesOffloaded: boolean;
  /** The run adds its own. */
  readonly errors: string[];
}

const memoryAdvice = 'a nats-server before 2.15 cannot save a stream in memory';

export class BackupRun {
  /** A stream has failed because the disk is full. */
  lacksSpace = false;
  private readonly options: RunOptions;
  private readonly found: Found[] = [];
  /** The names of the streams, for each account and domain that has listed them. */
  private readonly listed = new Map<string, Set<string>>();
  private readonly outcomes = new Map<Found, Outcome>();
  private readonly silent = new Set<Login>();

  constructor(options: RunOptions) {
    this.options = options;
  }

  /** The saved streams, in the order for a restore. */
  get contents(): Pick<Manifest, 'streams' | 'offloaded'> {
    const outcomes = originsFirst(this.found).flatMap((one) => this.outcomes.get(one) ?? []);
    return {
      streams: outcomes.flatMap(({ whole }) => whole ?? []),
      offloaded: outcomes.flatMap(({ offloaded }) => offloaded ?? []),
    };
  }

  isGone(saved: SavedStream): boolean {
    return this.listed.get(placeText(saved))?.has(saved.stream) === false;
  }

  /** When the disk is full, a group is saved again for as long as `makeRoom` resolves with true. */
  async saveAll(makeRoom: () => Promise<boolean>): Promise<void> {
    for (const login of this.options.logins) await this.findStreams(login);
    for (const group of planSaves(this.found)) {
      let attempt = await this.attempt(group);
      while (attempt.lacksSpace && (await makeRoom())) {
        for (const found of group.streams) await this.forget(found);
        attempt = await this.attempt(group);
      }
      this.lacksSpace ||= attempt.lacksSpace;
      this.options.errors.push(...attempt.errors);
      for (const found of group.streams)
        for (const line of this.outcomes.get(found)?.lines ?? []) say(line);
    }
  }

  /** Sets the metric of each account's last complete backup. Servers without that metric refuse the request. */
  async reportCompletion(): Promise<void> {
    const streams = new Map([...this.outcomes.keys()].map(({ login, stream }) => [login, stream]));
    for (const [login, stream] of streams)
      await login
        .insist(`STREAM.SNAPSHOT.${stream}`, { tnatsd_backup_complete: true })
        .catch(() => {});
  }

  private async findStreams(login: Login): Promise<void> {
    const { logins, errors } = this.options;
    const { account, domain } = login;
    const names = await login.streamNames().catch((error: unknown) => {
      errors.push(`the streams of ${placeText(login)} cannot be listed: ${errorText(error)}`);
    });
    if (names === undefined) return;
    this.listed.set(placeText(login), new Set(names));
    const hasDomainFolder =
      domain !== '' && logins.some((other) => other !== login && other.account === account);
    for (const stream of names) {
      if (this.silent.has(login)) return;
      try {
        const info = await login.insist(`STREAM.INFO.${stream}`);
        const config = objectOf(info.config);
        const hasSources = listOf(config.sources).length > 0;
        const place = { account, domain, hasDomainFolder, stream, hasSources };
        const hasConsumers = countOf(objectOf(info.state).consumer_count) > 0;
        this.found.push({ login, stream, config, hasConsumers, place });
      } catch (error) {
        errors.push(...(await this.explain(login, stream, `was not saved: ${errorText(error)}`)));
      }
    }
  }

  private async attempt(
    group: SaveGroup<Found>,
  ): Promise<{ errors: string[]; lacksSpace: boolean }> {
    const result = { errors: [] as string[], lacksSpace: false };
    const fail = async ({ login, stream }: Found, text: string): Promise<void> => {
      result.errors.push(...(await this.explain(login, stream, text)));
    };
    await saveGroup(group, {
      isSilent: (login) => this.silent.has(login),
      onMisfit: (origin, error) =>
        fail(origin, `may not fit with its mirrors and sources: ${errorText(error)}`),
      save: async (found, pace) => {
        if (this.silent.has(found.login)) return;
        try {
          this.outcomes.set(found, await this.save(found, pace));
        } catch (error) {
          result.lacksSpace ||= isOutOfSpace(error);
          await this.forget(found).catch(() => {});
          await fail(found, `was not saved: ${errorText(error)}`);
        }
      },
    });
    return result;
  }

  private async forget(found: Found): Promise<void> {
    this.outcomes.delete(found);
    await rm(streamFolder(this.options.folder, found.place), { recursive: true, force: true });
  }

  /** Resolves with the errors for a failure. There are none if the stream was deleted meanwhile. */
  private async explain(login: Login, stream: string, failure: string): Promise<string[]> {
    const place = placeText(login);
    const error = `stream ${place} > ${stream} ${failure}`;
    const names = await login.streamNames().catch(() => undefined);
    if (names !== undefined) return names.includes(stream) ? [error] : [];
    if (this.silent.has(login)) return [error];
    this.silent.add(login);
    // This error stays, even if the group is saved again.
    this.options.errors.push(
      `the servers of ${place} do not respond, so its remaining streams were not saved`,
    );
    return [error];
  }

  private async save(found: Found, pace: SnapshotPace): Promise<Outcome> {
    const { login, stream, config, place } = found;
    const folder = streamFolder(this.options.folder, place);
    const name = labelOf(place);
    const isLeftOut = !this.options.includesOffloaded && bucketIdOf(config) !== undefined;
    if (isLeftOut) return saveWithoutMessages(found, folder);
    try {
      const { hasPositions, loss } = await withProgress(`Saving ${name}`, (onProgress) =>
        saveArchive({ login, stream, folder }, pace, onProgress),
      );
      const whole = { ...place, hasPositions, loss, files: await checksums(folder) };
      return {
        whole,
        lines: [loss ? `Saved what is left of ${name}` : `Saved and validated ${name}`],
      };
    } catch (error) {
      if (!errorText(error).endsWith('no impl')) throw error;
      await this.forget(found);
      return { lines: [`Warning: ${name} is left out: ${memoryAdvice}`] };
    }
  }
}

async function saveWithoutMessages(
  { login, stream, place }: Found,
  folder: string,
): Promise<Outcome> {
  const name = labelOf(place);
  const { files, history, loss } = await withProgress(`Uploading ${name}`, () =>
    saveOffloaded(login, stream, folder),
  );
  const note = leftOutText(stream, history);
  const lines = [`Warning: ${name} is offloaded. ${note}`];
  return { offloaded: { ...place, loss, files, offloadId: history, note }, lines };
}
