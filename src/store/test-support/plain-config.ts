/** For tests and measurements: the configuration of a stream that keeps everything. */
import type { StoreConfig } from '../stream-store.ts';

export const plainConfig: StoreConfig = {
  name: 'S',
  subjects: ['>'],
  retention: 'limits',
  discard: 'old',
  discardNewPerSubject: false,
  maxMsgs: -1,
  maxBytes: -1,
  maxMsgsPerSubject: -1,
  maxMsgSize: -1,
  maxAgeNs: 0n,
  compression: 'none',
  firstSequence: 0,
  allowMsgTtl: false,
  allowMsgSchedules: false,
  subjectDeleteMarkerTtlNs: 0n,
};
