import { ApiError } from '../../errors/api-error.ts';
import { apiError } from '../../errors/error-table.ts';
import { acceptLossCommand, missingDataCode } from '../../recovery/recovery-protocol.ts';

/** Why a stream with one replica is offline after its server has come back without its files. */
export class MissingData extends Error {
  constructor(stream: string) {
    super(
      'the files of its only replica are missing. Start its server with the volume that has them, restore the stream, or delete it. ' +
        `To go on with an empty stream, run: ${acceptLossCommand(stream)}`,
    );
  }
}

/** For clients it is an offline stream like any other, with the same `err_code`. */
export function missingDataError(reason: string): ApiError {
  const { errCode, message } = apiError('JSStreamOfflineReason', reason);
  return new ApiError(missingDataCode, errCode, message);
}
