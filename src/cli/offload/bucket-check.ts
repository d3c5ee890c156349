/**
 * The steps of `tnatsd offload check`. It lists before it writes, because with a wrong bucket or addressing style a write can create a
 * bucket or land in another one. After a missing permission it goes on where it can, so that one run names them all. Whatever fails,
 * it tries to delete an object that it may have written.
 */
import type { Clock, Random } from '../../platform/clock.ts';
import type { ListedObject } from '../../s3/bucket.ts';
import { BucketError } from '../../s3/bucket-error.ts';
import { S3Bucket, type S3Host } from '../../s3/s3-bucket.ts';
import type { S3Settings } from '../../s3/s3-settings.ts';
import { bucketUrl } from '../../s3/sign-request.ts';
import type { OffloadRules } from '../../store/offload/offload-context.ts';
import { explainFailure, isDenied, type Operation } from './explain-failure.ts';
import { findLockedHistories, idOf } from './key-check.ts';

export interface CheckHost extends S3Host {
  readonly clock: Pick<Clock, 'nowMs' | 'monotonicMs'>;
  readonly random: Random;
}

const attemptsMax = 3;
const attemptMs = 5_000;
/** More than all attempts of one request take. Only a listing with page after page reaches it. */
const stepMsMax = 20_000;
const objectBytes = 1024;
const range = { offset: 100, length: 200 };
const whole = { bytesMax: objectBytes };

const wrong = (message: string): BucketError => new BucketError('invalid', message);

type CheckSettings = S3Settings & Partial<Pick<OffloadRules, 'key' | 'oldKeys'>>;

export class BucketCheck {
  private readonly settings: CheckSettings;
  private readonly host: CheckHost;
  private readonly say: (line: string) => void;
  private readonly bucket: S3Bucket;
  private readonly folder: string;
  private readonly key: string;
  private readonly content: Buffer;
  private readonly explained = new Set<string>();
  private hasFailed = false;
  private isInterrupted = false;
  /** Cancels the running step, unless that deletes the object. */
  private interruptible: AbortController | undefined;

  constructor(settings: CheckSettings, host: CheckHost, say: (line: string) => void) {
    this.settings = settings;
    this.host = host;
    this.say = say;
    this.bucket = new S3Bucket(settings, host, { attemptsMax, attemptMs });
    this.folder = `tnatsd-check-${host.random.bytes(8).toString('hex')}/`;
    this.key = `${this.folder}object`;
    this.content = host.random.bytes(objectBytes);
  }

  /** True: all steps have passed. */
  async run(): Promise<boolean> {
    const { settings } = this;
    this.say(`Checking ${bucketUrl(settings)} with the object ${this.fullKey}`);
    const listError = await this.step('list', 'find the bucket', (signal) =>
      this.bucket.list(this.folder, signal),
    );
    if (listError === undefined || isDenied(listError, settings))
      await this.tryObject(listError === undefined);
    if (!this.hasFailed && !this.isInterrupted) await this.checkKeys();
    if (this.isInterrupted) this.say('The check was interrupted.');
    else this.say(this.hasFailed ? 'The check failed.' : 'The bucket works.');
    return !this.hasFailed && !this.isInterrupted;
  }

  /** Skips all that is left, except for deleting the object. */
  interrupt(): void {
    this.isInterrupted = true;
    this.interruptible?.abort();
  }

  private get fullKey(): string {
    const { prefix } = this.settings;
    return prefix === '' ? this.key : `${prefix}/${this.key}`;
  }

  private async tryObject(mayList: boolean): Promise<void> {
    const { bucket, key, host } = this;
    if (this.isInterrupted) return;
    const beganMs = host.clock.monotonicMs();
    const writeError = await this.step('put', 'write the object', (signal) =>
      bucket.put(key, this.content, signal),
    );
    const hasGivenUpAttempt =
      writeError?.kind === 'cancelled' || host.clock.monotonicMs() - beganMs >= attemptMs;
    if (writeError === undefined) await this.readBack(mayList);
    // Also after a refused write: an earlier attempt may have stored it, and the permission is worth checking.
    const deleteError = await this.step('delete', 'delete the object', (signal) =>
      bucket.delete(key, signal),
    );
    let isGone = deleteError === undefined;
    if (isGone && !this.hasFailed && !this.isInterrupted)
      isGone =
        (await this.step('get missing', 'see that it is gone', this.expectGone)) === undefined;
    const wasRefused = writeError?.kind === 'refused' && !writeError.isTransient;
    const name = `${this.fullKey} in the bucket ${this.settings.bucket}`;
    if (!isGone && !wasRefused) this.say(`The object ${name} may be left. Delete it yourself.`);
    else if (hasGivenUpAttempt)
      this.say(`A write got no response, so ${name} may still appear. If it does, delete it.`);
  }

  private async readBack(mayList: boolean): Promise<void> {
    const { bucket, key, content } = this;
    const readError = await this.step('get', 'read the object', async (signal) => {
      expectBytes(await bucket.get(key, whole, signal), content);
    });
    if (readError === undefined) {
      await this.step('get', 'read a range of it', async (signal) => {
        const expected = content.subarray(range.offset, range.offset + range.length);
        expectBytes(await bucket.get(key, range, signal), expected);
      });
    }
    if (!mayList) return;
    await this.step('list', 'list the object', async (signal) => {
      const objects = await bucket.list(this.folder, signal);
      if (!objects.some((one) => one.key === key && one.size === objectBytes))
        throw wrong('the listing does not show the object that was just written');
    });
  }

  /** A bucket that is too large for the time of a step passes, with a remark. */
  private async checkKeys(): Promise<void> {
    const title = 'open the objects of streams with the keys';
    const { key = '', oldKeys = [] } = this.settings;
    const locked: ListedObject[] = [];
    const found = await this.inTime('get', (signal) =>
      findLockedHistories(this.bucket, [key, ...oldKeys], locked, signal),
    );
    if (locked.length > 0) {
      this.hasFailed = true;
      this.say(`FAILED  ${title}: no key opens objects of ${locked.map(idOf).sort().join(', ')}`);
      this.say(
        '        Add the key that has encrypted them to old_keys. If they belong to a server with another key, give each its own prefix.',
      );
    } else if (typeof found === 'number') {
      if (found > 0) this.say(`ok      ${title}`);
    } else if (found.kind !== 'cancelled' && found.kind !== 'too_large')
      this.report('get', title, found);
    else if (!this.isInterrupted)
      this.say(`skipped ${title}: there are too many. Each sweep of the server checks them too.`);
  }

  private readonly expectGone = async (signal: AbortSignal): Promise<void> => {
    try {
      await this.bucket.get(this.key, whole, signal);
    } catch (error) {
      if (error instanceof BucketError && error.kind === 'missing') return;
      throw error;
    }
    throw wrong('the object can still be read after it was deleted');
  };

  /** Prints the outcome. Resolves with the error, if there is one. */
  private async step(
    operation: Operation,
    title: string,
    action: (signal: AbortSignal) => Promise<unknown>,
  ): Promise<BucketError | undefined> {
    const error = await this.inTime(operation, (signal) => action(signal).then(() => undefined));
    if (error === undefined) this.say(`ok      ${title}`);
    else if (error.kind !== 'cancelled' || !this.isInterrupted)
      this.report(operation, title, error);
    return error;
  }

  private async inTime<Result>(
    operation: Operation,
    action: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result | BucketError> {
    const controller = new AbortController();
    this.interruptible = operation === 'delete' ? undefined : controller;
    if (this.isInterrupted) this.interruptible?.abort();
    const timer = this.host.timers.after(stepMsMax, () => controller.abort());
    try {
      return await action(controller.signal);
    } catch (error) {
      if (error instanceof BucketError) return error;
      throw error;
    } finally {
      timer.clear();
    }
  }

  private report(operation: Operation, title: string, error: BucketError): void {
    this.hasFailed = true;
    this.say(`FAILED  ${title}: ${error.message}`);
    const explanation = explainFailure(error, operation, this.settings);
    if (!this.explained.has(explanation)) this.say(`        ${explanation}`);
    this.explained.add(explanation);
  }
}

function expectBytes(found: Buffer, expected: Buffer): void {
  if (!found.equals(expected)) throw wrong('the bytes differ from those that were written');
}
