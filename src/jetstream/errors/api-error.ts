/**
 * Errors of the JetStream API as they go over the wire: `code` as in HTTP, `err_code`, a text. The table
 * is error-table.ts.
 */
import { ExpectedError } from '../../base/expected-error.ts';
import { countOf, objectOf, textOf } from '../../base/foreign-json.ts';

export interface ApiErrorBody {
  code: number;
  err_code?: number | undefined;
  description?: string | undefined;
}

export class ApiError extends ExpectedError {
  readonly code: number;
  readonly errCode: number;

  constructor(code: number, errCode: number, description: string) {
    super(description);
    this.name = 'ApiError';
    this.code = code;
    this.errCode = errCode;
  }

  body(): ApiErrorBody {
    return { code: this.code, err_code: this.errCode, description: this.message };
  }
}

/** It is shown to clients and in the log. */
const descriptionMax = 1024;

/** The member `error` of what another server, or a client in its place, has answered. Undefined: there is none. */
export function decodeApiError(json: unknown): ApiErrorBody | undefined {
  if (json === undefined || json === null) return undefined;
  const { code, err_code, description } = objectOf(json);
  return {
    code: countOf(code),
    err_code: countOf(err_code) || undefined,
    description: textOf(description).slice(0, descriptionMax) || undefined,
  };
}
