import { errorText } from '../../base/error-text.ts';
import { Login, placeText } from '../client/login.ts';

export interface Logins {
  /** One for each account and domain. */
  readonly logins: Login[];
  /** It has a line for each context that cannot be used. */
  readonly errors: string[];
}

/** Closes the logins when `work` has ended. */
export async function withLogins<T>(
  { contexts, timeoutMs }: { readonly contexts: readonly string[]; readonly timeoutMs: number },
  work: (opened: Logins) => Promise<T>,
): Promise<T> {
  const logins: Login[] = [];
  const errors: string[] = [];
  for (const context of contexts) {
    try {
      logins.push(await openBeside(logins, context, timeoutMs));
    } catch (error) {
      errors.push(errorText(error));
    }
  }
  try {
    return await work({ logins, errors });
  } finally {
    await Promise.all(logins.map((login) => login.close()));
  }
}

async function openBeside(
  others: readonly Login[],
  context: string,
  timeoutMs: number,
): Promise<Login> {
  const login = await Login.open(context, timeoutMs);
  const twin = others.find((other) => placeText(other) === placeText(login));
  if (twin === undefined) return login;
  await login.close();
  throw new Error(
    `${login.origin}: ${twin.origin} is also in the account ${placeText(login)}: name only one`,
  );
}
