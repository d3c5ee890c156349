/** The certificates that a server has loaded. Their files may hold newer ones, which only count after a reload. */
import {
  type CertificateTime,
  certificateTimes,
  expiryProblems,
} from '../../options/read/certificate-times.ts';
import type { Options } from '../../options/types.ts';
import type { Logger } from '../../platform/logger.ts';
import type { Platform } from '../../platform/platform.ts';

export class LoadedCertificates {
  times: readonly CertificateTime[] = [];
  private readonly platform: Pick<Platform, 'clock' | 'disk'>;
  private readonly logger: Logger;

  constructor(platform: Pick<Platform, 'clock' | 'disk'>, logger: Logger) {
    this.platform = platform;
    this.logger = logger;
  }

  /** An expired certificate does not end the start, because the other ports and the streams still work. */
  load(options: Options): void {
    this.use(this.read(options));
  }

  /**
   * Throws if a reload would bring in an expired certificate. One that is loaded already passes, so that it cannot hold up
   * another change, such as the removal of a user. Call the result when the options are in force.
   */
  prepare(next: Options): () => void {
    const times = this.read(next);
    const isLoaded = ({ block, option, endMs }: CertificateTime): boolean =>
      this.times.some((old) => old.block === block && old.option === option && old.endMs === endMs);
    const added = times.filter((one) => !isLoaded(one));
    const [problem] = expiryProblems(added, this.platform.clock.nowMs());
    if (problem !== undefined) throw new Error(problem);
    return () => this.use(times);
  }

  private read(options: Options): CertificateTime[] {
    return certificateTimes(options, (path) => this.platform.disk.readFileSync(path));
  }

  private use(times: readonly CertificateTime[]): void {
    this.times = times;
    for (const problem of expiryProblems(times, this.platform.clock.nowMs()))
      this.logger.error(`${problem}, and reload`);
  }
}
