using Xunit;

namespace RaftKv.KeyValue.Tests;

public sealed class ClassResultsTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void The_digest_keeps_the_spelling_of_a_result_that_is_forgotten(ulong hashOfValue, bool hasSpelling)
    {
        var results = new ClassResults();
        results.Add(KvRequest.Get("method"), new ResultHash(Bytes: 1, hashOfValue));

        results.ForgetUnconfirmed();

        Assert.Equal(hasSpelling, results.HasOwnSpelling);
    }
}
