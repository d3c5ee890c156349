/**
 * STREAM.INFO.<stream>: `{"deleted_details":true,"subjects_filter":"filter","offset":n}` or nothing. With a filter
 * the state has the subjects that match and their numbers of messages, 100,000 at a time.
 */

import type { GoInt } from '../../base/go-struct-decode.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { reportedOfStream } from '../config/asset-metadata.ts';
import { addDeleted, addSubjects } from '../local/stream-details.ts';
import { addFirstTime, streamInfo } from '../local/stream-info.ts';
import type { ApiHandler } from './api-handler.ts';
import { type InfoRequest, shapes } from './request-shapes.ts';

const subjectsLimit = 100_000;

export const streamInfoApi: ApiHandler = {
  subjects: ['STREAM.INFO.*'],
  type: 'stream_info_response',
  responder: 'stream',
  reads: true,
  whenFailed: { total: 0, offset: 0, limit: 0 },
  async handle(call) {
    if (call.header('Nats-Response-Type') === 'create') call.type = 'stream_create_response';
    const asked = call.hasObject ? (call.decode(shapes.info) as InfoRequest) : {};
    let stream = await call.caughtUpStream(call.token(2));
    // This is checked last, because a consumer can be deleted during any wait.
    const { afterDeletions } = stream.consumers.retention.sweeps;
    if (afterDeletions !== undefined) {
      await afterDeletions;
      stream = call.stream(call.token(2));
    }
    const info = streamInfo(stream, reportedOfStream(stream));
    await addFirstTime(stream, info.state);
    if (asked.deleted_details === true) await addDeleted(stream, info.state);
    const filter = wireSubject(asked.subjects_filter ?? '');
    let page: { total: number; offset: GoInt; limit: number } = { total: 0, offset: 0, limit: 0 };
    if (filter !== '') {
      const { offset: given = 0 } = asked;
      const offset = Number(given) < 0 ? 0 : given;
      const from = Number(offset);
      const total = await addSubjects(stream, info.state, filter, from, subjectsLimit);
      if (total > 0) page = { total, offset, limit: subjectsLimit };
    }
    // It may be gone meanwhile.
    call.stream(call.token(2));
    const { cluster, host } = call.js;
    info.alternates = cluster?.alternates(stream, call.requester.client);
    info.cluster ??= { leader: host.serverName };
    return { ...page, ...info };
  },
};
