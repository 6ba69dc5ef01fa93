using Samples;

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
