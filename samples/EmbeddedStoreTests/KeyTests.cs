using Microsoft.AspNetCore.Mvc.Testing;
using RaftKv.Extensions;
using Xunit;

namespace Samples;

public sealed class KeyTests
{
    [Fact]
    public async Task AWrittenKeyCanBeRead()
    {
        await using var factory = new WebApplicationFactory<Program>();
        using var http = factory
            .WithWebHostBuilder(web => web.ConfigureServices(services => services.UseTemporaryRaftKvServers()))
            .CreateClient();

        await http.PutAsync("/keys/greeting?value=hello", content: null);

        Assert.Equal("hello", await http.GetStringAsync("/keys/greeting"));
    }
}
