using Samples;

// The samples with a host find the store of `raftkv cluster`, unless this is set.
const string Store = "ConnectionStrings__store";
if (Environment.GetEnvironmentVariable(Store) is null)
    Environment.SetEnvironmentVariable(Store, "127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");

return await Menu.RunAsync(args, new()
{
    [nameof(Greeting)] = Greeting.RunAsync,
    [nameof(Transactions)] = Transactions.RunAsync,
    [nameof(Seat)] = Seat.RunAsync,
    [nameof(Tls)] = Tls.RunAsync,
    [nameof(Leases)] = Leases.RunAsync,
    [nameof(UnitTest)] = UnitTest.RunAsync,
    [nameof(LostLock)] = LostLock.RunAsync,
    [nameof(LostAnswer)] = LostAnswer.RunAsync,
    [nameof(CacheTest)] = CacheTest.RunAsync,
    [nameof(Recipes)] = Recipes.RunAsync,
    [nameof(AddOnce)] = AddOnce.RunAsync,
    [nameof(Follow)] = Follow.RunAsync,
    [nameof(Locks)] = Locks.RunAsync,
    [nameof(Fencing)] = Fencing.RunAsync,
    [nameof(LockProvider)] = LockProvider.RunAsync,
    [nameof(Cache)] = Cache.RunAsync,
    [nameof(SingleInstance)] = SingleInstance.RunAsync,
});
