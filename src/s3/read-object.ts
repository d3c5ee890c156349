/** Checks that a successful response has exactly what was asked for. Each function throws a `BucketError` otherwise. */
import type { HttpResponseWithHeaders } from '../platform/http-client.ts';
import type { ByteRange, WholeObject } from './bucket.ts';
import { BucketError, invalidResponse } from './bucket-error.ts';

export function readWhole(response: HttpResponseWithHeaders, { bytesMax }: WholeObject): Buffer {
  const { status, headers, body } = response;
  if (status !== 200 || headers['content-range'] !== undefined)
    throw invalidResponse(status, 'the response is not the whole object');
  // Without either header, a connection that ends early looks like the end of the object.
  const isChunked = /\bchunked$/i.test(headers['transfer-encoding'] ?? '');
  if (!isChunked && Number(headers['content-length']) !== body.length)
    throw invalidResponse(status, 'the response does not say how long the object is');
  if (body.length > bytesMax)
    throw new BucketError('too_large', `response is longer than ${bytesMax} bytes`, { status });
  return body;
}

export function readRange(
  response: HttpResponseWithHeaders,
  { offset, length }: ByteRange,
): Buffer {
  const { status, headers, body } = response;
  const span = headers['content-range'];
  // A service may respond with the whole object if the range is all of it.
  if (span === undefined && offset === 0 && body.length === length)
    return readWhole(response, { bytesMax: length });
  // rclone sends a correct range with status 200.
  if (span === undefined || (status !== 206 && status !== 200))
    throw invalidResponse(status, 'the response ignores the range');
  const found = /^bytes (\d+)-(\d+)\/(\d+)$/.exec(span);
  const [first, last, size = 0] = found?.slice(1).map(Number) ?? [];
  const end = offset + length;
  if (first === offset && last === size - 1 && size < end)
    throw new BucketError('invalid', `the object ends at byte ${size}, not ${end}`, { status });
  if (first !== offset || last !== end - 1 || size < end)
    throw invalidResponse(status, 'the Content-Range of the response is not the requested range');
  if (body.length !== length)
    throw invalidResponse(status, `the response has ${body.length} bytes instead of ${length}`);
  return body;
}

/** S3 confirms a PUT or DELETE without a body. A page with status 200 comes from something else, or is a late error. */
export function readConfirmation({ status, body }: HttpResponseWithHeaders): void {
  if ((status !== 200 && status !== 204) || body.toString().trim() !== '')
    throw invalidResponse(status, 'the response is not a confirmation of S3');
}
