using MailKit;
using MailKit.Net.Smtp;
using MimeKit;
using SendGrid;
using SendGrid.Helpers.Mail;
using Twilio.Clients;
using Twilio.Rest.Api.V2010.Account;
using static RaftKv.Packages.MockApi;

namespace RaftKv.Packages;

internal static class Mail
{
    private const string Sender = "shop@mail.test";
    private const string Recipient = "customer@mail.test";

    public static async Task<string> MailKitAsync()
    {
        using var message = new MimeMessage { Subject = "Your order", Body = new TextPart { Text = Word } };
        message.From.Add(MailboxAddress.Parse(Sender));
        message.To.Add(MailboxAddress.Parse(Recipient));
        using var client = new SmtpClient();
        await client.ConnectAsync(MockApi.Host, 25);
        await client.SendAsync(message);
        return await ReceivedAsync();
    }

    public static async Task<string> SendGridAsync()
    {
        var message = MailHelper.CreateSingleEmail(new(Sender), new(Recipient), "Your order", Word, null);
        await new SendGridClient("dummy", host: Url).SendEmailAsync(message);
        return await ReceivedAsync();
    }

    public static async Task<string> TwilioAsync()
    {
        using var http = new HttpClient(new ToMock());
        var client = new TwilioRestClient("dummy", "dummy", httpClient: new Twilio.Http.SystemNetHttpClient(http));
        var message = await MessageResource.CreateAsync(to: new("+12025550100"), body: Word, client: client);
        return message.Body;
    }

    /// <summary>Twilio has no setting for its endpoint.</summary>
    private sealed class ToMock : HttpClientHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken stop)
        {
            request.RequestUri = new Uri(Url + request.RequestUri!.PathAndQuery);
            return base.SendAsync(request, stop);
        }
    }
}
