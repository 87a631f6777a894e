create table account (
  customer text primary key,
  balance  bigint not null,
  version  integer not null
);

create table outbox (
  id       bigint generated always as identity primary key,
  customer text not null check (octet_length(customer) between 1 and 256),
  event    jsonb not null
);

-- Changes an account and records the event in one transaction. The update locks the account's row
-- before the event gets its id, so the ids of one customer are in the order of their commits.
create procedure deposit(who text, amount bigint) language sql as $$
  with changed as (
    insert into account values (who, amount, 1)
    on conflict (customer) do update
      set balance = account.balance + amount, version = account.version + 1
    returning version
  )
  insert into outbox (customer, event)
  select who, jsonb_build_object('customer', who, 'version', version, 'amount', amount)
  from changed;
$$;

-- The consumer's copy of the balances. It would usually be in another database.
create table statement (like account including all);
