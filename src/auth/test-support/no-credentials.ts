import type { Credentials } from '../auth-user.ts';

export const noCredentials: Credentials = {
  user: '',
  pass: '',
  token: '',
  nkey: '',
  jwt: '',
  sig: '',
  proxySig: '',
};
