/**
 * The part of the image that says who may do what, and how much of it: ACLs, SCRAM credentials,
 * delegation tokens, client quotas.
 */
import { type MapEdit, VersionedMap } from "../../lib/collections/versioned_map.ts";
import type { MetadataRecord, MetadataRecordData } from "../../protocol/metadata_records/mod.ts";

export type AccessControlEntry = MetadataRecordData<"AccessControlEntryRecord">;
export type ScramCredential = MetadataRecordData<"UserScramCredentialRecord">;
export type DelegationToken = MetadataRecordData<"DelegationTokenRecord">;
export type ClientQuotaEntity = MetadataRecordData<"ClientQuotaRecord">["entity"];

/** The limits of one entity: a user, a client id, both, an address, or the default of these. */
export interface ClientQuotas {
  readonly entity: ClientQuotaEntity;
  /** By quota, such as `producer_byte_rate`. */
  readonly values: ReadonlyMap<string, number>;
}

/** The parts that an entity may have (`ClientQuotaEntity`). */
export const ClientQuotaEntityType = { USER: "user", CLIENT_ID: "client-id", IP: "ip" } as const;

export interface AccessImage {
  /** By the id of the entry. */
  readonly acls: ReadonlyMap<string, AccessControlEntry>;
  /** By mechanism and user. */
  readonly scramCredentials: ReadonlyMap<string, ScramCredential>;
  /** By the id of the token. */
  readonly delegationTokens: ReadonlyMap<string, DelegationToken>;
  /** By `clientQuotaKey`. */
  readonly clientQuotas: ReadonlyMap<string, ClientQuotas>;
}

export const EMPTY_ACCESS_IMAGE: AccessImage = {
  acls: VersionedMap.empty(),
  scramCredentials: VersionedMap.empty(),
  delegationTokens: VersionedMap.empty(),
  clientQuotas: VersionedMap.empty(),
};

/** What a credential is kept under: the code of its mechanism, and the user. */
export const scramKey = (mechanism: number, name: string) => `${mechanism}/${name}`;

/** What an entity's quotas are kept under: its parts, in whatever order they came. */
export function clientQuotaKey(entity: ClientQuotaEntity): string {
  const parts = entity.map(({ entityType, entityName }) => [entityType, entityName]);
  return JSON.stringify(parts.sort(([a], [b]) => a! < b! ? -1 : 1));
}

/** A map of an image, and the next version of it from the first change on. */
class Changes<V> {
  private changed: MapEdit<string, V> | null = null;

  constructor(private readonly base: ReadonlyMap<string, V>) {}

  get current(): ReadonlyMap<string, V> {
    return this.changed?.finish() ?? this.base;
  }

  get writable(): MapEdit<string, V> {
    return this.changed ??= VersionedMap.edit(this.base);
  }
}

export class AccessBuilder {
  private readonly acls;
  private readonly scramCredentials;
  private readonly delegationTokens;
  private readonly clientQuotas;

  constructor(base: AccessImage) {
    this.acls = new Changes(base.acls);
    this.scramCredentials = new Changes(base.scramCredentials);
    this.delegationTokens = new Changes(base.delegationTokens);
    this.clientQuotas = new Changes(base.clientQuotas);
  }

  build(): AccessImage {
    return {
      acls: this.acls.current,
      scramCredentials: this.scramCredentials.current,
      delegationTokens: this.delegationTokens.current,
      clientQuotas: this.clientQuotas.current,
    };
  }

  /** Takes in a record of these kinds; others change nothing here. */
  apply(record: MetadataRecord): void {
    switch (record.type) {
      case "AccessControlEntryRecord":
        this.acls.writable.set(record.data.id, record.data);
        return;
      case "RemoveAccessControlEntryRecord":
        this.acls.writable.delete(record.data.id);
        return;
      case "UserScramCredentialRecord":
        this.scramCredentials.writable.set(
          scramKey(record.data.mechanism, record.data.name),
          record.data,
        );
        return;
      case "RemoveUserScramCredentialRecord":
        this.scramCredentials.writable.delete(scramKey(record.data.mechanism, record.data.name));
        return;
      case "DelegationTokenRecord":
        this.delegationTokens.writable.set(record.data.tokenId, record.data);
        return;
      case "RemoveDelegationTokenRecord":
        this.delegationTokens.writable.delete(record.data.tokenId);
        return;
      case "ClientQuotaRecord":
        return this.setQuota(record.data);
    }
  }

  private setQuota({ entity, key, value, remove }: MetadataRecordData<"ClientQuotaRecord">): void {
    const quotas = this.clientQuotas.writable;
    const of = clientQuotaKey(entity);
    const known = quotas.get(of);
    const values = new Map(known?.values);
    if (remove) values.delete(key);
    else values.set(key, value);
    if (values.size === 0) quotas.delete(of);
    else quotas.set(of, { entity: known?.entity ?? entity, values });
  }
}
