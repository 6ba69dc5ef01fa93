using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.Quotes;

namespace RaftKv.RepositoryTests.Documents;

/// <summary>The C# on the pages is quoted from <c>samples/</c>, which the build compiles.</summary>
public sealed class QuoteTests
{
    public static TheoryData<string> PagesWithCode =>
        [.. Repository.Pages.Where(page => BlocksOf(page).Any())];

    [Theory]
    [MemberData(nameof(PagesWithCode))]
    public void Every_block_of_a_page_is_a_quote_from_a_sample(string page) =>
        Assert.All(BlocksOf(page), block => Assert.True(
            SampleOf(block.Code) is not null, $"No file in samples/ has this code of {page}:\n{block.Code}"));

    [Theory]
    [InlineData("using RaftKv.Client;\n\nawait clerk.PutAsync(\"greeting\",\n  \"hello\");", true)]
    [InlineData("await clerk.PutAsync(\"greeting\", \"goodbye\");", false)]
    [InlineData("await clerk.PutAsync(\"greeting\", \"hello\");\n\nusing RaftKv.Client;", false)]
    [InlineData("using RaftKv.Etcd;\n\nawait clerk.PutAsync(\"greeting\", \"hello\");", false)]
    public void A_quote_has_paragraphs_of_one_file_in_their_order(string code, bool isQuote) =>
        Assert.Equal(isQuote ? "samples/Client/Greeting.cs" : null, SampleOf(code));
}
