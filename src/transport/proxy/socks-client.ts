/** The library is CommonJS, whose names a bundled `import()` reaches only through a module like this. */
export { SocksClient } from 'socks';
