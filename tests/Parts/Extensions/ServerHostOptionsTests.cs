using Microsoft.Extensions.Configuration;
using RaftKv.Extensions;
using Xunit;

namespace RaftKv.Parts.Extensions;

public sealed class ServerHostOptionsTests
{
    /// <summary>An empty section of permissions admits no client.</summary>
    [Fact]
    public void Every_option_but_the_permissions_keeps_its_default_if_it_is_null()
    {
        var options = typeof(ServerHostOptions).GetProperties()
            .Where(option => option.Name != nameof(ServerHostOptions.Permissions));
        var nulls = options.Select(option => KeyValuePair.Create<string, string?>(option.Name, null));

        var read = ServerHostOptions.Read(new ConfigurationBuilder().AddInMemoryCollection(nulls).Build());

        Assert.All(options, option => Assert.Equal(option.GetValue(new ServerHostOptions()), option.GetValue(read)));
    }
}
