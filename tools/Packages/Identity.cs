using System.Security.Cryptography;
using Azure.Core;
using Azure.Identity;
using Microsoft.Identity.Client;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using static RaftKv.Packages.MockApi;

namespace RaftKv.Packages;

internal static class Identity
{
    private const string Scope = $"{Url}/.default";

    public static TokenCredential AzureCredential => new ClientSecretCredential(
        "tenant", "dummy", "dummy",
        new ClientSecretCredentialOptions { AuthorityHost = new Uri(Url), DisableInstanceDiscovery = true });

    public static async Task<string> AzureAsync()
    {
        var access = await AzureCredential.GetTokenAsync(new TokenRequestContext([Scope]), default);
        return access.Token;
    }

    public static async Task<string> MsalAsync()
    {
        var client = ConfidentialClientApplicationBuilder.Create("dummy").WithClientSecret("dummy")
            .WithAuthority($"{Url}/tenant", validateAuthority: false).WithInstanceDiscovery(false).Build();
        var result = await client.AcquireTokenForClient([Scope]).ExecuteAsync();
        return result.AccessToken;
    }

    public static Task<string> JwtBearerAsync()
    {
        var key = new RsaSecurityKey(RSA.Create(2048));
        var token = new JsonWebTokenHandler().CreateToken(new SecurityTokenDescriptor
        {
            Issuer = Url,
            Audience = "shop",
            Claims = new Dictionary<string, object> { ["likes"] = Word },
            SigningCredentials = new(key, SecurityAlgorithms.RsaSha256),
        });
        var builder = WebApplication.CreateBuilder();
        builder.Services.AddAuthentication().AddJwtBearer(options => options.TokenValidationParameters =
            new() { ValidIssuer = Url, ValidAudience = "shop", IssuerSigningKey = key });
        var app = builder.Build();
        app.MapGet("/", (HttpContext context) => context.User.FindFirst("likes")?.Value);
        return app.VisitAsync(token: token);
    }
}
