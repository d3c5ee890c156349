/**
 * Collects the pages of ListObjectsV2. Callers decide from a listing what they may delete, so a page is refused if anything in it is
 * doubtful. A refused page changes nothing, and can be requested again.
 */
import type { HttpResponse } from '../platform/http-client.ts';
import type { ListedObject } from './bucket.ts';
import { BucketError, invalidResponse } from './bucket-error.ts';
import { childrenOf, rootOf, textOf, type XmlElement } from './xml.ts';

export const keyBytesMax = 1024;
const tokenLengthMax = 4096;

/** The code of the error for a response that lists buckets: the service has not noticed the bucket in the request. */
export const listOfBuckets = 'ListAllMyBucketsResult';

export interface ListingLimits {
  readonly listedObjectsMax: number;
  /** Pages may be empty, so they need a limit of their own. */
  readonly listedPagesMax: number;
}

const invalid = (why: string): BucketError => invalidResponse(200, `the listing ${why}`);

export class Listing {
  /** Their keys are without `base`. */
  readonly objects: ListedObject[] = [];
  /** The continuation token for the next page. Undefined before the first page and after the last. */
  token: string | undefined;
  /** The prefix of the request. */
  readonly prefix: string;
  private readonly base: string;
  private readonly limits: ListingLimits;
  private readonly keys = new Set<string>();
  private readonly tokens = new Set<string>();

  constructor(base: string, below: string, limits: ListingLimits) {
    this.base = base;
    this.prefix = base + below;
    this.limits = limits;
  }

  /** Throws a `BucketError` if the page is refused. */
  addPage(response: HttpResponse): void {
    const page = pageOf(response);
    if (childrenOf(page, 'Prefix').length > 0 && textOf(page, 'Prefix') !== this.prefix)
      throw invalid('is for another prefix');
    const objects = this.objectsOf(page);
    const token = this.tokenOf(page);
    this.checkLimits(objects.length, token !== undefined);
    for (const object of objects) {
      this.objects.push(object);
      this.keys.add(object.key);
    }
    if (token !== undefined) this.tokens.add(token);
    this.token = token;
  }

  private objectsOf(page: XmlElement): ListedObject[] {
    const objects = childrenOf(page, 'Contents').map((entry) => this.objectOf(entry));
    const hasCount = childrenOf(page, 'KeyCount').length > 0;
    if (hasCount && textOf(page, 'KeyCount') !== String(objects.length))
      throw invalid('does not have as many keys as it says');
    if (childrenOf(page, 'CommonPrefixes').length > 0) throw invalid('leaves out folders');
    const fresh = new Set(objects.map(({ key }) => key).filter((key) => !this.keys.has(key)));
    if (fresh.size < objects.length) throw invalid('has a key twice');
    return objects;
  }

  private objectOf(entry: XmlElement): ListedObject {
    const key = textOf(entry, 'Key') ?? '';
    const size = textOf(entry, 'Size') ?? '';
    if (key === '' || Buffer.byteLength(key) > keyBytesMax || !/^\d{1,15}$/.test(size))
      throw invalid('has an entry without a valid key or size');
    if (!key.startsWith(this.prefix)) throw invalid('has a key outside the prefix');
    return { key: detached(key.slice(this.base.length)), size: Number(size) };
  }

  private tokenOf(page: XmlElement): string | undefined {
    const isTruncated = textOf(page, 'IsTruncated');
    const token = textOf(page, 'NextContinuationToken') ?? '';
    if (isTruncated === 'false' && token === '') return undefined;
    if (isTruncated !== 'true') throw invalid('does not say clearly whether it is complete');
    if (token === '' || token.length > tokenLengthMax)
      throw invalid('is incomplete, and has no valid continuation token');
    if (this.tokens.has(token)) throw invalid('repeats a continuation token');
    return detached(token);
  }

  private checkLimits(added: number, hasMore: boolean): void {
    const { listedObjectsMax, listedPagesMax } = this.limits;
    const tooLarge = (limit: string): BucketError =>
      new BucketError('too_large', `the listing has more than ${limit}`, { status: 200 });
    if (this.objects.length + added > listedObjectsMax)
      throw tooLarge(`${listedObjectsMax} objects`);
    if (hasMore && this.tokens.size + 1 >= listedPagesMax)
      throw tooLarge(`${listedPagesMax} pages`);
  }
}

function pageOf({ status, body }: HttpResponse): XmlElement {
  const root = rootOf(body);
  if (status === 200 && root?.name === 'ListBucketResult') return root;
  if (root?.name !== listOfBuckets)
    throw invalidResponse(status, 'the response is not a complete listing of S3');
  const details = { status, code: listOfBuckets };
  throw new BucketError('invalid', 'the response lists buckets instead of objects', details);
}

/** A slice of a string would keep its whole page in memory. */
const detached = (text: string): string => Buffer.from(text).toString();
