/**
 * The security and quota part of the metadata image: ACLs, SCRAM credentials, delegation tokens and
 * client quotas.
 */
import { type MapEdit, VersionedMap } from "../../lib/collections/versioned_map.ts";
import type { MetadataRecord, MetadataRecordData } from "../../protocol/metadata_records/mod.ts";

export type AccessControlEntry = MetadataRecordData<"AccessControlEntryRecord">;
export type ScramCredential = MetadataRecordData<"UserScramCredentialRecord">;
export type DelegationToken = MetadataRecordData<"DelegationTokenRecord">;
export type ClientQuotaEntity = MetadataRecordData<"ClientQuotaRecord">["entity"];

/** The quotas of one entity: a user, a client ID, both, an IP address, or a default. */
export interface ClientQuotas {
  readonly entity: ClientQuotaEntity;
  /** Keyed by quota name, such as `producer_byte_rate`. */
  readonly values: ReadonlyMap<string, number>;
}

/** Entity types (`ClientQuotaEntity`). */
export const ClientQuotaEntityType = { USER: "user", CLIENT_ID: "client-id", IP: "ip" } as const;

export interface AccessImage {
  /** Keyed by ACL ID. */
  readonly acls: ReadonlyMap<string, AccessControlEntry>;
  /** Keyed by `scramKey`. */
  readonly scramCredentials: ReadonlyMap<string, ScramCredential>;
  /** Keyed by token ID. */
  readonly delegationTokens: ReadonlyMap<string, DelegationToken>;
  /** Keyed by `clientQuotaKey`. */
  readonly clientQuotas: ReadonlyMap<string, ClientQuotas>;
}

export const EMPTY_ACCESS_IMAGE: AccessImage = {
  acls: VersionedMap.empty(),
  scramCredentials: VersionedMap.empty(),
  delegationTokens: VersionedMap.empty(),
  clientQuotas: VersionedMap.empty(),
};

/** Returns the map key for a mechanism code and username. */
export const scramKey = (mechanism: number, name: string) => `${mechanism}/${name}`;

/** Sorts by type, which puts `client-id` before `user`, as in Kafka's responses. */
export function sortedEntity(entity: ClientQuotaEntity): ClientQuotaEntity {
  return entity.toSorted((a, b) => a.entityType < b.entityType ? -1 : 1);
}

/** Returns the map key for an entity, independent of the order of its components. */
export function clientQuotaKey(entity: ClientQuotaEntity): string {
  const parts = sortedEntity(entity).map(({ entityType, entityName }) => [entityType, entityName]);
  return JSON.stringify(parts);
}

/** A copy-on-write view of one map in an image. */
class CopyOnWriteMap<V> {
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
    this.acls = new CopyOnWriteMap(base.acls);
    this.scramCredentials = new CopyOnWriteMap(base.scramCredentials);
    this.delegationTokens = new CopyOnWriteMap(base.delegationTokens);
    this.clientQuotas = new CopyOnWriteMap(base.clientQuotas);
  }

  build(): AccessImage {
    return {
      acls: this.acls.current,
      scramCredentials: this.scramCredentials.current,
      delegationTokens: this.delegationTokens.current,
      clientQuotas: this.clientQuotas.current,
    };
  }

  /** Applies a record. Other record types are ignored. */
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
    const entityKey = clientQuotaKey(entity);
    const existing = quotas.get(entityKey);
    const values = new Map(existing?.values);
    if (remove) values.delete(key);
    else values.set(key, value);
    if (values.size === 0) quotas.delete(entityKey);
    else quotas.set(entityKey, { entity: existing?.entity ?? entity, values });
  }
}
