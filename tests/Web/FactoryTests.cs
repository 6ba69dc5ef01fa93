using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.AspNetCore.TestHost;
using RaftKv.Client;
using RaftKv.Extensions;
using Xunit;

namespace RaftKv.WebTests;

/// <summary>A factory stops its host while the program's own <c>Run</c> does so, too.</summary>
public sealed class FactoryTests
{
    private const int Tests = 200;

    [Theory]
    [InlineData("store")]
    [InlineData("class")]
    [InlineData("machine")]
    public async Task Tests_that_run_four_at_a_time_each_have_their_own_server_and_leave_nothing(string kind)
    {
        await Parallel.ForAsync(0, Tests, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (test, token) =>
        {
            await using var root = new WebApplicationFactory<Program>();
            var factory = root.WithWebHostBuilder(web => Configure(web, kind)
                .ConfigureTestServices(services => services.UseTemporaryRaftKvServers()));
            using var http = factory.CreateClient();
            var directory = ServerRegistration.AllHosts(factory.Services).Single().Role.Options.DataDirectory;

            Assert.Equal("1", await http.GetStringAsync("/count", token));
            Assert.Equal("2", await http.GetStringAsync("/count", token));

            Assert.True(Directory.Exists(directory));
            if (test % 2 == 0)
                await factory.DisposeAsync();
            else
                factory.Dispose();
            Assert.False(Directory.Exists(directory));
        });
    }

    [Fact]
    public async Task The_configuration_of_a_test_applies_to_a_temporary_server()
    {
        await using var root = new WebApplicationFactory<Program>();
        var factory = root.WithWebHostBuilder(web => Configure(web, "store")
            .ConfigureAppConfiguration(settings => settings.AddCommandLine(["Raft:MaxValueBytes=1"]))
            .ConfigureTestServices(services => services.UseTemporaryRaftKvServers()));
        var store = factory.Services.GetRequiredService<Clerk>();

        await store.PutAsync("key", "1");
        await Assert.ThrowsAsync<KvRejectedException>(async () => await store.PutAsync("key", "12"));
    }

    private static IWebHostBuilder Configure(IWebHostBuilder web, string kind) =>
        web.UseSetting("Kind", kind).UseContentRoot(AppContext.BaseDirectory);
}
