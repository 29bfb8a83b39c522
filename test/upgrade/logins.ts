/** The teams, and the logins that the first server keeps for their members and for the proxy. */
import type { Host } from '../support/hosts/index.ts'

export type Person = 'admin' | 'ann' | 'bob'

/** A line for the shell that runs `meseta` as that person, beside the files of `work/`. */
export function as(person: Person, line: string): string {
  const login = person === 'admin' ? '' : `MESETA_CONFIG=/root/${person}/config.toml `
  return `cd work && ${login}meseta ${line}`
}

export async function addTeams(server: Host): Promise<void> {
  for (const line of ['add shop', 'add lab', 'member add shop ann', 'member add lab bob'])
    await server.run(`meseta team ${line}`)
}

export async function issueLogins(server: Host, proxy: string): Promise<void> {
  await server.run(`set -eo pipefail
    for name in ann bob; do meseta team member login $name | grep -o 'meseta1[.][^ ]*' | meseta join --dir /root/$name -; done
    rm -rf /etc/meseta/proxy
    meseta security issue proxy ${proxy} --join | meseta join --dir /etc/meseta/proxy -
    chown -R meseta /etc/meseta/proxy
    echo MESETA_CONFIG=/etc/meseta/proxy/config.toml >/etc/default/meseta@proxy
    echo MESETA_PROXY_LISTEN=0.0.0.0:8000 >>/etc/default/meseta@proxy
    systemctl restart meseta@proxy`)
}
