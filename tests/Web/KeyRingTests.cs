using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Options;
using RaftKv.Client;
using RaftKv.Extensions;
using Xunit;

namespace RaftKv.WebTests;

public sealed class KeyRingTests
{
    private const string Prefix = "data-protection/";

    [Fact]
    public async Task A_client_reads_what_an_embedded_store_has_protected_also_after_a_new_key()
    {
        using var server = await EmbeddedStores.StartAsync(Persist);
        var first = ProtectorOf(server.Services).Protect("first");
        var keys = server.Services.GetRequiredService<IKeyManager>();
        keys.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90));
        var second = ProtectorOf(server.Services).Protect("second");

        using var client = await StartClientAsync(await EmbeddedStores.ConnectionStringAsync(server));

        Assert.Equal(["first", "second"], ((string[])[first, second]).Select(ProtectorOf(client.Services).Unprotect));
        Assert.Equal(2, client.Services.GetRequiredService<IKeyManager>().GetAllKeys().Count);
    }

    [Fact]
    public async Task Of_two_instances_that_have_found_no_key_only_one_stores_its_first()
    {
        await using var store = await TestStore.StartAsync();
        await using var one = InstanceOn(store.CreateClerk());
        await using var other = InstanceOn(store.CreateClerk());
        var lateKeys = other.GetRequiredService<IKeyManager>();
        Assert.Empty(lateKeys.GetAllKeys());

        ProtectorOf(one).Protect("warm");
        lateKeys.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90));

        Assert.Single(lateKeys.GetAllKeys());
        Assert.Equal("login", ProtectorOf(one).Unprotect(ProtectorOf(other).Protect("login")));
    }

    [Fact]
    public async Task A_start_without_a_store_ends_and_protects_nothing()
    {
        using var server = await EmbeddedStores.StartAsync();
        var address = await EmbeddedStores.ConnectionStringAsync(server);

        // The server refuses a client of another cluster.
        using var client = await StartClientAsync($"{address}-other;AttemptTimeout=00:00:00.1");

        var failure = Assert.Throws<CryptographicException>(() => ProtectorOf(client.Services).Protect("login"));
        Assert.IsType<ClerkException>(failure.InnerException, exactMatch: false);
    }

    [Fact]
    public async Task In_an_outage_only_the_first_call_waits_and_the_ring_returns_with_the_store()
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.CreateClerk();
        await using var instance = InstanceOn(clerk);
        var ring = instance.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;
        store.Disconnect(clerk);
        var first = Task.Run(() => Record.Exception(ring.GetAllElements));
        var failure = Assert.IsType<ClerkException>(await store.AdvanceUntilAsync(first), exactMatch: false);

        // The store's time stands still, so a call that waited would never end.
        var second = Task.Run(() => Record.Exception(ring.GetAllElements));
        Assert.Same(failure, await second.WaitAsync(TimeSpan.FromMinutes(1)));

        store.Reconnect(clerk);
        for (var waits = 0; waits < 600 && Record.Exception(ring.GetAllElements) is not null; waits++)
            await Task.WhenAll(store.AdvanceAsync(TimeSpan.FromSeconds(1)), Task.Delay(100));
        Assert.Empty(ring.GetAllElements());
    }

    [Fact]
    public async Task A_foreign_key_below_the_prefix_is_named()
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.CreateClerk();
        await clerk.PutAsync($"{Prefix}note", "no XML");
        await using var instance = InstanceOn(clerk);
        var ring = instance.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;

        var failure = Assert.Throws<InvalidDataException>(ring.GetAllElements);

        Assert.Contains($"{Prefix}note", failure.Message, StringComparison.Ordinal);
    }

    private static void Persist(IServiceCollection services) =>
        services.AddDataProtection().SetApplicationName("shop").PersistKeysToRaftKv();

    private static IDataProtector ProtectorOf(IServiceProvider services) => services.GetDataProtector("logins");

    private static ServiceProvider InstanceOn(Clerk clerk)
    {
        var services = new ServiceCollection().AddSingleton(clerk);
        Persist(services);
        return services.BuildServiceProvider();
    }

    private static async Task<IHost> StartClientAsync(string connectionString)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:store", connectionString)]);
        builder.AddRaftKvClient("store");
        Persist(builder.Services);
        var host = builder.Build();
        await host.StartAsync().WaitAsync(TimeSpan.FromMinutes(2));
        return host;
    }
}
