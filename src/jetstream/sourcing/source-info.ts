/** How mirrors and sources show in stream info. */

import type {
  ExternalStream,
  StreamSource,
  SubjectTransformConfig,
} from '../config/stream-config.ts';
import type { ApiErrorBody } from '../errors/api-error.ts';
import type { Upstream } from './upstream.ts';

export interface StreamSourceInfo {
  name: string;
  external: ExternalStream | undefined;
  lag: number;
  seq: number | undefined;
  active: bigint;
  error: ApiErrorBody | undefined;
  filter_subject: string | undefined;
  subject_transforms: SubjectTransformConfig[] | undefined;
}

/** `sequence`: the last one that is stored; 0 when unknown. */
export function sourceInfoOf(
  source: StreamSource,
  upstream: Pick<Upstream, 'lag' | 'activeNs' | 'error'>,
  sequence: number,
): StreamSourceInfo {
  const { external, filter_subject, subject_transforms } = source;
  return {
    name: source.name,
    external: external && { api: external.api, deliver: external.deliver },
    lag: upstream.lag,
    seq: sequence === 0 ? undefined : sequence,
    active: upstream.activeNs,
    error: upstream.error,
    filter_subject: filter_subject || undefined,
    subject_transforms:
      subject_transforms === undefined || subject_transforms.length === 0
        ? undefined
        : subject_transforms.map(({ src, dest }) => ({ src, dest })),
  };
}
