/** When each account has last reported a complete backup to this server. A restart must not forget that, or its alert would end. */
import { countOf, objectOf } from '../../base/foreign-json.ts';
import { SmallFile } from '../../store/small-file.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';

const file = new SmallFile<ReadonlyMap<string, number>>({
  name: '.tnatsd.backups',
  ifMissing: new Map(),
  ifDamaged: new Map(),
  decode: ({ accounts }) =>
    new Map(Object.entries(objectOf(accounts)).map(([name, ms]) => [name, countOf(ms)])),
  encode: (times) => ({ accounts: Object.fromEntries(times) }),
});

export class BackupTimes {
  /** In milliseconds since 1970, by the name of the account. */
  ms: ReadonlyMap<string, number> = new Map();
  private readonly host: JetStreamHost;
  private readonly storeDir: string;
  private writing: Promise<void> = Promise.resolve();

  constructor(host: JetStreamHost, storeDir: string) {
    this.host = host;
    this.storeDir = storeDir;
  }

  /** A file that cannot be read counts as damaged. */
  async load(): Promise<void> {
    this.ms = await file.read(this.host.disk, this.storeDir).catch(() => this.ms);
  }

  /** Resolves when it is durable. Rejects with the error of the disk. */
  note(account: string): Promise<void> {
    this.ms = new Map(this.ms).set(account, Math.floor(this.host.clock.nowMs()));
    const write = (): Promise<void> => file.replace(this.host.disk, this.storeDir, this.ms);
    return (this.writing = this.writing.then(write, write));
  }
}
