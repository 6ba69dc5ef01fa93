using System.Text;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Etcd;

public sealed class JsonProgressTests
{
    [Theory]
    [InlineData(true, """{"header":{"revision":"7"},"events":[]}""")]
    [InlineData(false, """{"header":{"revision":"7"}}""")]
    public async Task Only_progress_that_nobody_asked_for_has_a_list_of_events(bool isUnasked, string expected)
    {
        using var sent = new MemoryStream();
        using var call = HttpCalls.NewCall(isJson: true, [], sent);

        await call.WriteAsync(new WatchResponse { Header = new() { Revision = 7 }, IsUnasked = isUnasked }, default);
        await call.FlushAsync(default);

        Assert.Equal(expected, Encoding.UTF8.GetString(sent.ToArray()));
    }
}
