/**
 * The certificates that a server has loaded. It looks at their files regularly, and takes over renewed ones that pass the checks of a
 * reload. The configuration file is not read for that.
 */
import { errorText } from '../../base/error-text.ts';
import {
  type CertificateTime,
  certificateTimes,
  expiryProblems,
} from '../../options/read/certificate-times.ts';
import { tlsFilesProblem } from '../../options/read/tls-files.ts';
import type { Options } from '../../options/types.ts';
import type { Timer } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import type { Platform } from '../../platform/platform.ts';
import { loadedFiles } from '../../transport/tls/loaded-files.ts';
import { CertificateFiles } from './certificate-files.ts';
import {
  type CertificateSource,
  certainRefusals,
  likelyRefusals,
  linkBlocks,
  newRefusals,
} from './peer-refusals.ts';

export interface CertificateParts {
  readonly platform: Pick<Platform, 'clock' | 'disk' | 'timers'>;
  readonly logger: Logger;
}

export interface CertificateUser {
  /** Runs `work` between two reloads. */
  exclusively(work: () => Promise<void>): Promise<void>;
  /** Reads the files for all ports. The result puts them to use. Both reject with the reason. */
  prepareTls(options: Options): Promise<() => Promise<void>>;
}

/** A change counts when two looks agree, because a certificate and its key are not replaced in one step. */
const lookEveryMs = 5000;

export class LoadedCertificates {
  times: readonly CertificateTime[] = [];
  /** Since when the files hold certificates that are refused. */
  refusedMs: number | undefined;
  private readonly parts: CertificateParts;
  private readonly user: CertificateUser;
  private loaded: { readonly options: Options; readonly files: CertificateFiles } | undefined;
  private seen: CertificateFiles | undefined;
  private refusal = '';
  private timer: Timer | undefined;
  private isStopped = false;

  constructor(parts: CertificateParts, user: CertificateUser) {
    this.parts = parts;
    this.user = user;
  }

  /** A bad certificate does not end the start, because the other ports and the streams still work. */
  async load(options: Options): Promise<void> {
    const { logger, platform } = this.parts;
    const files = await CertificateFiles.read(options, platform.disk);
    this.use(options, files);
    const source = { options, readFile: files.readFile };
    for (const line of certainRefusals(source)) logger.error(line);
    for (const line of likelyRefusals(source)) logger.warn(line);
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.clear();
  }

  /**
   * Rejects if a reload would bring in a certificate that has expired, or that other servers would refuse. One that is loaded already
   * passes, so that it cannot hold up another change, such as the removal of a user. Call the result when the options are in force.
   */
  async prepare(next: Options): Promise<() => void> {
    const files = await CertificateFiles.read(next, this.parts.platform.disk);
    this.check(next, files);
    return () => this.use(next, files);
  }

  /** Why the server could not connect to the others after a restart, with the files as they are now. */
  async restartErrors(): Promise<string[]> {
    if (this.loaded === undefined) return [];
    const { options } = this.loaded;
    const { clock, disk } = this.parts.platform;
    const { readFile } = await CertificateFiles.read(options, disk);
    const blocks = linkBlocks(options);
    const times = certificateTimes(options, readFile).filter(({ block }) =>
      blocks.some(({ name }) => name === block),
    );
    const io = { readFile, env: () => undefined, stat: () => undefined };
    return [
      ...blocks.flatMap(({ name, tls }) => {
        const problem = tlsFilesProblem(io, tls);
        return problem === undefined ? [] : `tls: the files for ${name} cannot be used: ${problem}`;
      }),
      ...expiryProblems(times, clock.nowMs()),
      ...this.refusalsOf({ options, readFile }),
    ];
  }

  private check(options: Options, { readFile }: CertificateFiles): void {
    const isLoaded = ({ block, option, endMs }: CertificateTime): boolean =>
      this.times.some((old) => old.block === block && old.option === option && old.endMs === endMs);
    const added = certificateTimes(options, readFile).filter((one) => !isLoaded(one));
    const [problem] = [
      ...expiryProblems(added, this.parts.platform.clock.nowMs()),
      ...this.refusalsOf({ options, readFile }),
    ];
    if (problem !== undefined) throw new Error(problem);
  }

  private refusalsOf(next: CertificateSource): string[] {
    const { loaded } = this;
    return loaded
      ? newRefusals({ options: loaded.options, readFile: loaded.files.readFile }, next)
      : [];
  }

  private use(options: Options, files: CertificateFiles): void {
    const { logger, platform } = this.parts;
    this.loaded = { options, files };
    this.forgetRefusal();
    for (const { tls } of linkBlocks(options)) loadedFiles.set(tls, files.readFile);
    this.times = certificateTimes(options, files.readFile);
    for (const problem of expiryProblems(this.times, platform.clock.nowMs())) logger.error(problem);
    if (this.timer === undefined) this.lookLater();
  }

  private forgetRefusal(): void {
    this.refusal = '';
    this.refusedMs = undefined;
  }

  private lookLater(): void {
    if (this.isStopped) return;
    this.timer = this.parts.platform.timers.after(lookEveryMs, () => {
      void this.user.exclusively(() => this.look()).finally(() => this.lookLater());
    });
  }

  /** Files that were refused are tried again, because a certificate may become valid. */
  private async look(): Promise<void> {
    const { logger, platform } = this.parts;
    const { options, files: old } = this.loaded!;
    const [before, files] = [this.seen, await CertificateFiles.read(options, platform.disk)];
    const changed = files.changedSince(old).join(', ');
    this.seen = files;
    if (changed === '') this.forgetRefusal();
    if (
      changed === '' ||
      this.isStopped ||
      before === undefined ||
      files.changedSince(before).length > 0
    )
      return;
    try {
      if (await this.renew(options, files))
        logger.notice(`Loaded the renewed certificate files ${changed}`);
    } catch (error) {
      const refusal = `The changed certificate files ${changed} are not used: ${errorText(error)}`;
      if (refusal !== this.refusal) logger.error(refusal);
      this.refusal = refusal;
      this.refusedMs ??= platform.clock.nowMs();
    }
  }

  /** The ports read the files themselves. Resolves with false if they may have read others than those that were checked. */
  private async renew(options: Options, files: CertificateFiles): Promise<boolean> {
    this.check(options, files);
    const useTls = await this.user.prepareTls(options);
    const now = await CertificateFiles.read(options, this.parts.platform.disk);
    if (this.isStopped || now.changedSince(files).length > 0) return false;
    await useTls();
    this.use(options, files);
    return true;
  }
}
