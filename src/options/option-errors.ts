/** The errors about options that the library exports. This file is in the published types, so it imports nothing. */

/** One error or warning of a configuration, with its place where nats-server names one. */
export interface ReportedProblem {
  /** The whole line as it is printed: `file:line:column: message`. */
  readonly line: string;
  readonly message: string;
  readonly place: { file: string; line: number; column: number } | undefined;
  /** The line that nats-server prints for it. */
  readonly natsLine: string;
}

/** A configuration that is refused: `message` is what nats-server prints, all problems in lines. */
export class ConfigFileError extends Error {
  override name = 'ConfigFileError';
  readonly code = 'CONFIG_INVALID';
  readonly errors: readonly ReportedProblem[];
  readonly warnings: readonly ReportedProblem[];

  constructor(
    message: string,
    errors: readonly ReportedProblem[],
    warnings: readonly ReportedProblem[],
  ) {
    super(message);
    this.errors = errors;
    this.warnings = warnings;
  }
}

/** Options that contradict each other, or that cannot be honoured. Where nats-server refuses them too, the message begins with its own. */
export class OptionsError extends Error {
  override name = 'OptionsError';
  readonly code = 'OPTIONS_INVALID';
}

/** A change that only a restart can make. The message is nats-server's, and names the option. */
export class ReloadRefusedError extends Error {
  override name = 'ReloadRefusedError';
  readonly code = 'RELOAD_REFUSED';
}
