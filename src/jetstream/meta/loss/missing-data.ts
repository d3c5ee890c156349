import { acceptLossCommand, missingDataText } from '../../recovery/recovery-protocol.ts';

/** Why a stream with one replica is offline after its server has come back without its files. */
export class MissingData extends Error {
  constructor(stream: string) {
    super(
      `${missingDataText}. Start its server with the volume that has them, restore the stream, or delete it. ` +
        `To go on with an empty stream, run: ${acceptLossCommand(stream)}`,
    );
  }
}
