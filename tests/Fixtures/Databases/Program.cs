using RaftKv.Databases;

await (args[0] switch
{
    "features" => PostgresFeatures.RunAsync(),
    "transfers" => Transfers.RunAsync(),
    "impatient" => Transfers.PollAsync(),
    "migration" => Library.RunAsync(),
    "lookups" => Lookups.RunAsync(),
    "redis" => KeyStores.UseRedisAsync(),
    "raftkv" => KeyStores.UseRaftKvAsync(),
    var unknown => throw new ArgumentException($"There is no program {unknown}."),
});
