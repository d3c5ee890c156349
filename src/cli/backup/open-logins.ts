import { errorText } from '../../base/error-text.ts';
import { Login, placeText } from './login.ts';

/** One login for each account and domain. `errors` has a line for each context that cannot be used. */
export async function openLogins(
  contexts: readonly string[],
  timeoutMs: number,
): Promise<{ logins: Login[]; errors: string[] }> {
  const logins: Login[] = [];
  const errors: string[] = [];
  for (const context of contexts) {
    try {
      const login = await Login.open(context, timeoutMs);
      const twin = logins.find((other) => placeText(other) === placeText(login));
      if (twin !== undefined)
        throw new Error(
          `"${twin.context}" is also in the account ${placeText(login)}: name only one`,
        );
      logins.push(login);
    } catch (error) {
      errors.push(`context "${context}": ${errorText(error)}`);
    }
  }
  return { logins, errors };
}
